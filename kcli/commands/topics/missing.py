"""The failure for a topic that was typed and is not there."""

from kcli.client.admin import Admin
from kcli.errors import BrokerError, Failure
from kcli.presentation import Presentation
from kcli.text import spelling
from kcli.topics.plan import selection as plan
from kcli_protocol.errors import ErrorCode


class MissingTopic(Failure):
    """No visible topic matches `expression`."""

    def __init__(self, expression: str) -> None:
        super().__init__(f"Topic '{expression}' does not exist as expected")
        self.expression = expression


def explain(admin: Admin, missing: MissingTopic, presentation: Presentation) -> Failure:
    """Return the failure to report, with a missing permission or with similar names."""
    from kcli.access.hidden import is_any_topic_hidden

    expression = missing.expression
    typed_names = plan.listed_names(expression)
    existing = [listed.name for listed in admin.list_topics()]
    # A name with a period is matched against the list of topics, which omits those that the user may not describe.
    if is_any_topic_hidden(admin, typed_names):
        denial = f"This user is not authorized to describe topic '{expression}'"
        if presentation.is_terminal_view:
            return BrokerError(ErrorCode.TOPIC_AUTHORIZATION_FAILED, denial)
        return Failure(missing.message, f"{denial}, so it may exist.")
    if presentation.is_terminal_view:
        from kcli.commands.topics import views

        return Failure(f"Topic '{expression}' does not exist", views.similar_topics(expression, existing))
    return Failure(missing.message, spelling.did_you_mean(expression, existing) if typed_names else None)
