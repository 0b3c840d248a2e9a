# Shell completion for Nightjar, for bash and zsh.

if [ -n "${ZSH_VERSION:-}" ]; then
  type compdef >/dev/null || { autoload -Uz compinit && compinit; }
  autoload -Uz bashcompinit && bashcompinit
fi

# Sets $choices, $flags and $value_flags for a command, or $choices for a command followed by a flag.
_nightjar_lookup() {
  choices='' flags='' value_flags=''
  case $1 in
    "nightjar ctl"*) _nightjarctl_table "$1" ;;
    "nightjar snapshot save"*) _nightjarctl_table "nightjar ctl ${1#nightjar }" ;;
    *) _nightjar_table "$1" ;;
  esac
}

# Leaves COMPREPLY empty where any argument is valid, so that the shell completes file names.
_nightjar_complete() {
  local command=nightjar flag='' current=${COMP_WORDS[COMP_CWORD]:-} word choices flags value_flags i
  case ${COMP_WORDS[0]} in *nightjarctl) command='nightjar ctl' ;; esac
  _nightjar_lookup "$command"
  for ((i = 1; i < COMP_CWORD; i++)); do
    word=${COMP_WORDS[i]}
    if [ -n "$flag" ]; then
      [ "$word" = '=' ] || flag='' # bash splits --flag=value into three words
    elif [[ " $value_flags " == *" $word "* ]]; then
      flag=$word
    elif [[ $word != help && " $choices " == *" $word "* ]]; then
      command="$command $word"
      _nightjar_lookup "$command"
    fi
  done
  if [ -n "$flag" ]; then
    _nightjar_lookup "$command $flag"
    current=${current#=}
  elif [[ $current == -* ]]; then
    choices=$flags
  fi
  COMPREPLY=($(compgen -W "$choices" -- "$current"))
}
