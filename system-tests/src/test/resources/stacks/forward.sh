#!/bin/sh
# A proxy for busybox's httpd: answers with the page of $BACKEND.
printf 'Content-Type: text/plain\r\n\r\n'
exec wget -qO- "$BACKEND"
