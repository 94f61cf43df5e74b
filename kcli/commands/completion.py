"""kcli completion: print a completion script for bash, zsh or fish."""

import click
from click.shell_completion import ZshComplete

from kcli.command_line import kafka_scripts, options
from kcli.errors import UsageError
from kcli.printing import print_result

SHELLS = ("bash", "zsh", "fish")
EXAMPLES = """
    eval "$(kcli completion bash)"                                   # in ~/.bashrc
    eval "$(kcli completion zsh)"                                    # in ~/.zshrc
    kcli completion fish | source                                    # in ~/.config/fish/config.fish
"""
# Bash breaks words at colons and equals signs. The script joins them again, and offers only what follows the break.
BASH_SCRIPT = r"""_kcli_completion() {
    local IFS=$' \t\n' rest=${COMP_LINE:0:COMP_POINT} words=("") word kept type value
    for word in "${COMP_WORDS[@]:0:COMP_CWORD+1}"; do
        [[ $rest == [[:space:]]* ]] && words+=("")
        rest=${rest#"${rest%%[![:space:]]*}"}
        words[-1]+=${rest:0:${#word}}
        rest=${rest:${#word}}
    done
    kept=${words[-1]%"$2"}
    COMPREPLY=()
    while IFS=, read -r type value; do
        value=${value#"${kept//[\"\']/}"}
        if [[ $type == dir ]]; then
            compopt -o dirnames
        elif [[ $type == file ]]; then
            compopt -o default
        elif [[ $type != plain ]]; then
            continue
        elif [[ $kept == *[\"\'] ]]; then
            [[ $value == *[\"\'\$\`\\!]* ]] || COMPREPLY+=("$value")
        elif [[ $value == *[![:alnum:]_.,:=/+-]* ]]; then
            COMPREPLY+=("$(printf %q "$value")")
        else
            COMPREPLY+=("$value")
        fi
    done < <(env COMP_WORDS="${words[*]}" COMP_CWORD=$((${#words[@]} - 1)) _KCLI_COMPLETE=bash_complete "$1")
    [[ $kept${COMPREPLY[0]} != *kubernetes://*/ ]] || compopt -o nospace
}
complete -o nosort -F _kcli_completion kcli
"""
# Click's fish script cuts a list of names at its first comma.
FISH_SCRIPT = """function _kcli_completion
    set -l line (commandline -cp | string collect)
    set -l word (commandline -ct)
    set -l option (string match --regex -- '^-[^=]*=' "$word")
    set -l path (string replace --regex -- '^-[^=]*=' '' "$word")
    for item in (env _KCLI_COMPLETE=fish_complete COMP_WORDS="$line" COMP_CWORD="$word" kcli)
        set -l fields (string split --max 1 , -- $item)
        switch $fields[1]
            case dir
                string join -- \\n "$option"(__fish_complete_directories $path)
            case file
                string join -- \\n "$option"(__fish_complete_path $path)
            case plain
                printf '%s\\n' $fields[2]
        end
    end
end
complete --no-files --command kcli --arguments "(_kcli_completion)"
"""
# zsh needs compinit for completion, and a new .zshrc does not call it.
ZSH_BEGIN = "(( $+functions[compdef] )) || { autoload -Uz compinit && compinit -i }\n"
# The commands of kcli tools install have the names of Kafka's scripts.
COMPLETE_SCRIPTS = {
    "bash": '_kcli_of_script() { _kcli_completion kcli "$2"; }; complete -o nosort -F _kcli_of_script',
    "zsh": "compdef _kcli_completion",
    "fish": 'complete --no-files --arguments "(_kcli_completion)"',
}


def _shell_names(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    return [shell for shell in SHELLS if shell.startswith(incomplete)]


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.argument("shell", metavar="bash|zsh|fish", shell_complete=_shell_names)
def command(shell: str) -> None:
    """Print a shell completion script. Load it from your shell's startup file.

    The script for bash needs version 4.4 or later, which macOS does not include.
    """
    if shell not in SHELLS:
        raise UsageError(f"kcli has no completion for '{shell}'", f"Choose from {', '.join(SHELLS)}.")
    zsh_script = ZSH_BEGIN + ZshComplete(click.Command("kcli"), {}, "kcli", "_KCLI_COMPLETE").source()
    # Click's script takes all of --plan-file=pla for the beginning of a path.
    zsh_script = zsh_script.replace("_path_files", "compset -P 1 '-*='; _path_files")
    print_result({"bash": BASH_SCRIPT, "zsh": zsh_script, "fish": FISH_SCRIPT}[shell])
    before = "--command " if shell == "fish" else ""
    scripts = (f"{before}{name}{suffix}" for name in kafka_scripts.SCRIPTS for suffix in (".sh", ""))
    print_result(f"{COMPLETE_SCRIPTS[shell]} {' '.join(scripts)}")
