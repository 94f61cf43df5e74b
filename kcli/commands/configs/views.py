"""kcli's own view of an entity's configs: `kcli configs describe NAME` on a terminal."""

from collections.abc import Mapping, Sequence

from kcli.client.model import ConfigEntry
from kcli.report import printable
from kcli.text.tables import labelled_lines
from kcli.topics.render.configs import COMMON_CONFIGS, config_table


def configs(kind: str, configs_by_name: Mapping[str, Sequence[ConfigEntry]], *, every: bool) -> str:
    """Format a table of configs for each entity. `kind` is a value of --entity-type.

    Unless `every`, the table has only the configs that are not at their default, and a topic's common configs.
    """
    common = COMMON_CONFIGS if kind == "topics" else ()
    sections = []
    for name, all_configs in configs_by_name.items():
        shown = [config for config in all_configs if every or not config.default or config.name in common]
        if shown:
            title = f"{kind[:-1].capitalize()} {printable(name)}" if name else f"Default for all {kind}"
            sections.append([*labelled_lines("", title), "", *config_table(shown)])
        if omitted := len(all_configs) - len(shown):
            sections.append([f"Use --all to show {omitted} more configs with default values."])
    return "\n".join("\n".join(lines) + "\n" for lines in sections)
