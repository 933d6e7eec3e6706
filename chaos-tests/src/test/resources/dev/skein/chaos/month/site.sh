#!/bin/sh
# Serves the text $PAGE after $START_SECONDS.
trap exit TERM
mkdir -p /tmp/www
echo "$PAGE" >/tmp/www/index.html
(sleep "$START_SECONDS" && exec httpd -f -p 8000 -h /tmp/www) &
wait $!
