# Tests the ports between machines that have no Skein yet. It needs only perl-base, which every Debian has.
# With the arguments ID UDP_PORT, it answers with the id on 2377/tcp and that port until standard input ends.
# It reads one line of targets, each PROTOCOL,ADDRESS,PORT,ID, and prints those that answer with their id.
use strict;
use IO::Select;
use IO::Socket::IP;
use Socket qw(getaddrinfo AI_NUMERICHOST SOCK_DGRAM);

my $SECONDS = 5;
$| = 1;
$SIG{PIPE} = 'IGNORE';
alarm 300;

sub bound {
  my ($protocol, $port, @options) = @_;
  push @options, Proto => $protocol, LocalPort => $port;
  return IO::Socket::IP->new(@options, LocalHost => '::', V6Only => 0)
    || IO::Socket::IP->new(@options, LocalHost => '0.0.0.0')
    || die "cannot listen on $port/$protocol: $@\n";
}

sub answer {
  my ($id, $tcp, $udp) = @_;
  alarm 300;
  my $select = IO::Select->new($tcp, $udp);
  while (my @ready = $select->can_read) {
    for my $socket (@ready) {
      if ($socket == $tcp) {
        my $caller = $tcp->accept or next;
        print $caller $id;
      } else {
        # The question is as long as the answer, so nobody can use this to amplify traffic.
        my $caller = recv($udp, my $question, 100, 0);
        send($udp, $id, 0, $caller) if $question eq "?$id";
      }
    }
  }
}

# An empty id asks only whether a TCP port is open.
sub answers {
  my ($protocol, $address, $port, $id) = @_;
  my $heard = '';
  if ($protocol eq 'tcp') {
    my $socket = IO::Socket::IP->new(PeerHost => $address, PeerPort => $port) or return 0;
    read($socket, $heard, length $id);
    return $heard eq $id;
  }
  my (undef, $to) = getaddrinfo($address, $port, {flags => AI_NUMERICHOST, socktype => SOCK_DGRAM});
  # Not connected, because a machine with several addresses may answer from another.
  socket(my $socket, $to->{family}, SOCK_DGRAM, 0) or return 0;
  until ($heard eq $id) {
    send($socket, "?$id", 0, $to->{addr}) or return 0;
    recv($socket, $heard, 100, 0) if IO::Select->new($socket)->can_read(0.3);
  }
  return 1;
}

sub child {
  my ($work) = @_;
  my $pid = fork // die "cannot fork: $!\n";
  return $pid if $pid;
  $work->();
  exit;
}

my $listener;
if (my ($id, $udp_port) = @ARGV) {
  my @sockets = (bound('tcp', 2377, Listen => 128, ReuseAddr => 1), bound('udp', $udp_port));
  $listener = child(sub { answer($id, @sockets) });
}
print "skein> listening\n";
my @probes = map {
  my $target = $_;
  child(sub { alarm $SECONDS; print "skein> answered $target\n" if answers(split /,/, $target, -1) });
} split ' ', <STDIN> // '';
waitpid $_, 0 for @probes;
print "skein> probed\n";
1 while <STDIN>;
kill 'TERM', $listener if $listener;
