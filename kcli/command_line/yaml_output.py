"""--output yaml. Invisible characters in names, such as one that reverses the text on a terminal, are escaped."""

import yaml

from kcli.report import printable


class _Dumper(yaml.SafeDumper):
    def represent_scalar(self, tag: str, value: str, style: str | None = None) -> yaml.ScalarNode:
        """Use double quotes for strings with unprintable characters, since YAML has escapes only in that style."""
        return super().represent_scalar(tag, value, style if value.replace("\n", "").isprintable() else '"')


def yaml_text(data: object) -> str:
    text = yaml.dump(data, Dumper=_Dumper, sort_keys=False, allow_unicode=True)
    return "\n".join(line if line.isprintable() else printable(line) for line in text.split("\n"))
