#!/bin/sh
# A CGI program that answers with 200 only after its statement has been committed.
case $QUERY_STRING in
  ready) sql='select 1' ;;
  list) sql='select id from written' ;;
  *[!0-9]*) sql='a bad request' ;;
  *) sql="insert into written values ($QUERY_STRING) on conflict do nothing" ;;
esac
if rows=$(psql -XqAt -h /sockets -U postgres -c "$sql" 2>&1); then status='200 OK'; else status='500 Failed'; fi
printf 'HTTP/1.1 %s\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s\n' "$status" $((${#rows} + 1)) "$rows"
