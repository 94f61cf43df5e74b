"""The names of subjects. `:.eu:pay-value` is a subject in the context `.eu`, which has separate schema ids."""

DEFAULT_CONTEXT = "."


def split(subject: str) -> tuple[str, str]:
    """Split a subject into its context and its name within that context."""
    if not subject.startswith(":."):
        return DEFAULT_CONTEXT, subject
    context, _, name = subject[1:].partition(":")
    return context, name


def context_of(subject: str) -> str:
    return split(subject)[0]


def qualified(context: str, subject: str) -> str:
    """Return the subject qualified with `context`, unless the subject already has a context."""
    if subject.startswith(":."):
        context, subject = split(subject)
    return subject if context == DEFAULT_CONTEXT else f":{context}:{subject}"


def of_topic(topic: str, part: str) -> str:
    """The subject of a topic's keys or values, as Confluent's serializers name it; empty if the topic is unknown."""
    return f"{topic}-{part}" if topic else ""
