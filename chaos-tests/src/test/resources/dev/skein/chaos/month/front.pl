# A web server that answers with 200 only after its statement has been committed. It keeps one session, because a
# process for each request would take more processor time than the rest of the stack.
use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;
use IPC::Open2;

$SIG{PIPE} = 'IGNORE';
my ($psql, $from, $to);

# Returns a statement's rows, or undef if it has failed. psql ends at its first error.
sub run {
  my ($sql) = @_;
  $psql //= open2($from, $to, qw(psql -XqAt -v ON_ERROR_STOP=1 -h /sockets -U postgres));
  print $to "$sql;\n\\echo end\n";
  my $rows = '';
  while (my $row = <$from>) {
    return $rows if $row eq "end\n";
    $rows .= $row;
  }
  waitpid $psql, 0;
  ($psql, $from, $to) = ();
  return undef;
}

sub answer {
  my ($request) = @_;
  my $rows =
      $request =~ m{^GET /write/([0-9]+) } ? run("insert into written values ($1) on conflict do nothing")
    : $request =~ m{^GET /list } ? run('select id from written')
    : run('select 1');
  my $status = defined $rows ? '200 OK' : '500 Failed';
  $rows //= '';
  return "HTTP/1.1 $status\r\nContent-Length: " . length($rows) . "\r\nConnection: close\r\n\r\n$rows";
}

my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 512, ReuseAddr => 1) or die "can't listen: $!";
my $sockets = IO::Select->new($server);
my %requests;
while (1) {
  for my $socket ($sockets->can_read) {
    if ($socket == $server) {
      my $client = $server->accept or next;
      $sockets->add($client);
      $requests{$client} = '';
      next;
    }
    my $isOpen = sysread $socket, $requests{$socket}, 4096, length $requests{$socket};
    next if $isOpen && $requests{$socket} !~ /\r\n\r\n/;
    print $socket answer($requests{$socket}) if $isOpen;
    delete $requests{$socket};
    $sockets->remove($socket);
    close $socket;
  }
}
