"""kcli completion: print a completion script for bash, zsh or fish."""

import click

from kcli.command_line import kafka_scripts, options
from kcli.errors import Usage

SHELLS = ("bash", "zsh", "fish")
EXAMPLES = """
    eval "$(kcli completion bash)"                                   # in ~/.bashrc
    eval "$(kcli completion zsh)"                                    # in ~/.zshrc
    kcli completion fish | source                                    # in ~/.config/fish/config.fish
"""
# zsh needs compinit for completion, and a new .zshrc does not call it.
ZSH_BEGIN = "(( $+functions[compdef] )) || { autoload -Uz compinit && compinit -i }\n"
# The commands of kcli tools install have the names of Kafka's scripts.
COMPLETE_SCRIPTS = {
    "bash": "_kcli_of_script() { _kcli_completion kcli; }; complete -o nosort -F _kcli_of_script",
    "zsh": "compdef _kcli_completion",
    "fish": 'complete --no-files --arguments "(_kcli_completion)"',
}


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.argument("shell", metavar="bash|zsh|fish")
def command(shell: str) -> None:
    """Print a completion script for a shell; evaluate it where the shell starts."""
    from click.shell_completion import get_completion_class  # only this command needs it

    if shell not in SHELLS:
        raise Usage(f"kcli has no completion for '{shell}'", f"Choose from {', '.join(SHELLS)}.")
    completion_class = get_completion_class(shell)
    assert completion_class, "click has all of SHELLS"
    root = click.get_current_context().find_root().command
    script = completion_class(root, {}, "kcli", "_KCLI_COMPLETE")
    click.echo((ZSH_BEGIN if shell == "zsh" else "") + script.source_template % script.source_vars())
    before = "--command " if shell == "fish" else ""
    scripts = (f"{before}{name}{suffix}" for name in kafka_scripts.SCRIPTS for suffix in (".sh", ""))
    click.echo(f"{COMPLETE_SCRIPTS[shell]} {' '.join(scripts)}")
