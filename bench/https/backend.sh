# shellcheck shell=sh
# The service's task. The node chooses its port, and nginx reads no variables.
echo "listen $SKEIN_ADDR:$PORT;" >DIRECTORY/listen.conf
exec taskset -c "$1" "$2" -e stderr -c DIRECTORY/backend.conf
