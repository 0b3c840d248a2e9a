# shellcheck shell=sh
# The start of each hook's script. A Secret may be missing, because the upgrade that creates it has not happened yet.
set -eu

ctl() { # ctl ENDPOINT ARGUMENT...
  (
    export ETCDCTL_ENDPOINTS="$1"
    shift
    if [ -f /etc/nightjar/auth/password ]; then
      # Like the server, this drops a byte order mark, carriage returns and blank lines.
      ETCDCTL_PASSWORD=$(sed -e "1s/^$(printf '\357\273\277')//" -e "s/$(printf '\r')\$//" -e '/^[[:space:]]*$/d' \
        /etc/nightjar/auth/password)
      export ETCDCTL_USER="$ROOT_USER" ETCDCTL_PASSWORD
    fi
    case $ETCDCTL_ENDPOINTS in https:*)
      if [ -f "$CA_FILE" ]; then export ETCDCTL_CACERT="$CA_FILE"; fi
      if [ -f "$KEY_FILE" ]; then export ETCDCTL_CERT="$CERT_FILE" ETCDCTL_KEY="$KEY_FILE"; fi
      ;;
    esac
    exec etcdctl --dial-timeout=5s "$@"
  )
}
