# Copies the output of all containers of a node from their FIFOs to their logs. It needs only perl-base.
#
#   relay.pl SOCKET VERSION
#
# It goes into the background as soon as it listens on SOCKET, and ends after its last stream. A caller sends
# VERSION, FIFO, LOG, RECORD and LOSS, each followed by a zero byte. The last three are those of relay.sh.
# The answer is "ok", or the reason for a refusal. A caller that gets no answer has to start another relay.
use strict;
use Fcntl qw(O_APPEND O_CREAT O_NONBLOCK O_RDONLY O_RDWR O_TRUNC O_WRONLY F_RDLCK F_UNLCK SEEK_END);
use Socket qw(AF_UNIX SOCK_STREAM SOMAXCONN pack_sockaddr_un);

my $NOTICE = "skein: output is missing here: the node could not write this log, probably because its disk was full\n";
# What a pipe holds. A stream gets one read in each round, so that none can starve the others.
my $READ_BYTES = 65536;
# Linux's numbers. The module Errno would cost more memory than all streams.
my ($F_SETLEASE, $EMFILE) = (1024, 24);

my ($socket, $version) = @ARGV[-2, -1];
my ($listener, $caller, $request, $identity, $displaced);
my $idle_seconds = 30;    # how long to wait without a stream: only for the first call
my %streams;    # by the descriptor of the FIFO
my %gaps;       # those of them whose log can't be written, each with the second of the last attempt
my $inputs = '';    # the FIFOs' descriptors, as select takes them

sub open_file {
  my ($path, $flags) = @_;
  sysopen(my $file, $path, $flags, 0600) or return undef;
  return $file;
}

sub write_all {
  my ($file, $bytes) = @_;
  for (my $done = 0; $done < length $bytes;) {
    $done += syswrite($file, $bytes, length $bytes, $done) || return 0;
  }
  return 1;
}

# Overwrites the beginning of a stream's record, which needs no space on the disk.
sub mark {
  my ($record, $text) = @_;
  fcntl($record, $F_SETLEASE, F_UNLCK);
  my $file = open_file('/proc/self/fd/' . fileno $record, O_WRONLY) or return;
  write_all($file, $text);
}

# Names this process in a stream's record.
#
# After a rollback, a daemon that knows only relay.sh would wait for the end of this process at the end of each
# container. It does not understand the word "node", and so starts relay.sh, which opens the record for writing before
# it reads. The lease makes that call wait until this process has ended, so a FIFO never has two readers.
sub claim {
  my ($record) = @_;
  my $word = fcntl($record, $F_SETLEASE, F_RDLCK) ? 'node' : 'runs';
  mark($record, "$word $identity\n");
  fcntl($record, $F_SETLEASE, F_RDLCK);
}

# Returns false, with the reason in $!, if the stream is not copied.
sub take {
  my ($fifo, $log_path, $record_path, $loss) = @_;
  # select reports the end of a FIFO only if it has had a writer since it was opened.
  my $writer = open_file($fifo, O_RDWR) or return 0;
  my $inode = join ':', (stat $writer)[0, 1];
  # A daemon that has missed the answer asks again.
  my ($stream) = grep { $_->{inode} eq $inode } values %streams;
  if (!$stream) {
    my $input = open_file($fifo, O_RDONLY | O_NONBLOCK) or return 0;
    my $log = open_file($log_path, O_RDWR | O_APPEND | O_CREAT) or return 0;
    my $record = open_file($record_path, O_RDONLY | O_CREAT) or return 0;
    $stream = {inode => $inode, input => $input, log => $log, record => $record, loss => $loss};
    $streams{fileno $input} = $stream;
    vec($inputs, fileno $input, 1) = 1;
  }
  close $writer;
  claim($stream->{record});
  return 1;
}

sub note_loss {
  my ($stream) = @_;
  open_file($stream->{loss}, O_WRONLY | O_CREAT | O_TRUNC);
}

# Ends a gap with the notice, on a line of its own, if the disk has room for it.
sub close_gap {
  my ($descriptor) = @_;
  my $log = $streams{$descriptor}{log};
  sysseek($log, -length $NOTICE, SEEK_END) or sysseek($log, 0, 0);
  sysread($log, my $tail, length $NOTICE);
  # A full disk may take the short notice and then refuse the output again.
  if ($tail eq $NOTICE || write_all($log, $tail =~ /[^\n]\z/ ? "\n$NOTICE" : $NOTICE)) {
    delete $gaps{$descriptor};
  } else {
    $gaps{$descriptor} = time;
  }
  # Each time, because a full disk may have refused even an empty file.
  note_loss($streams{$descriptor});
}

sub copy {
  my ($descriptor) = @_;
  my $stream = $streams{$descriptor};
  my $count = sysread($stream->{input}, my $bytes, $READ_BYTES) // return;
  if ($count == 0) {
    close_gap($descriptor) if exists $gaps{$descriptor};
    mark($stream->{record}, 'ended');
    vec($inputs, $descriptor, 1) = 0;
    delete $gaps{$descriptor};
    delete $streams{$descriptor};
  } elsif (!exists $gaps{$descriptor} && !write_all($stream->{log}, $bytes)) {
    $gaps{$descriptor} = time;
    note_loss($stream);
  }
}

# Serves one caller at a time, and never waits for it: the daemon may be paused in the middle of a request.
sub serve {
  if (!$caller) {
    accept($caller, $listener) or undef $caller;
    ($request, $idle_seconds) = ('', 0);
    return;
  }
  if (sysread($caller, $request, $READ_BYTES, length $request)) {
    my ($wanted, @paths) = $request =~ /([^\0]*)\0/g;
    return if @paths < 4;
    if ($wanted eq $version && take(@paths)) {
      syswrite($caller, 'ok');
    } elsif ($wanted eq $version && $! != $EMFILE) {
      syswrite($caller, "$!");
    } else {
      # The daemon has another script, or this process may open no more files. It keeps the streams that it has.
      undef $listener;
    }
  }
  undef $caller;
}

sub start {
  # The daemon waits for this part. The child does not inherit the alarm.
  alarm 20;
  umask 077;
  unlink $socket;
  socket($listener, AF_UNIX, SOCK_STREAM, 0) && bind($listener, pack_sockaddr_un($socket)) && listen($listener, SOMAXCONN)
    or die "cannot listen on $socket: $!\n";
  chdir '/';
  # Only the end of the input ends a copy, also while the machine shuts down.
  $SIG{$_} = 'IGNORE' for qw(HUP INT TERM PIPE XFSZ);
  # A lease is broken. The process ends between two rounds, when all that it has read is in the logs.
  $SIG{IO} = sub { $displaced = 1 };
  exit if fork // die "cannot fork: $!\n";

  open(my $stat, '<', '/proc/self/stat') or die "cannot read /proc/self/stat: $!\n";
  $identity = sprintf '%9d %18s', $$, (split ' ', <$stat> =~ s/.*\)//sr)[19];
  # As the daemon's: to kill this process would free almost no memory, and hold up every container.
  my $score = open_file('/proc/self/oom_score_adj', O_WRONLY);
  write_all($score, '-500') if $score;
  open(STDIN, '<', '/dev/null');
  open(STDOUT, '>', '/dev/null');
  open(STDERR, '>', '/dev/null');
}

start();
until ($displaced) {
  my $needed = %streams || $caller;
  my $control = $caller || $listener;
  my $ready = $inputs;
  vec($ready, fileno $control, 1) = 1 if $control;
  my $count = select($ready, undef, undef, %gaps ? 1 : $needed ? undef : $idle_seconds);
  last if $displaced || ($count == 0 && !$needed);
  next if $count < 0;

  close_gap($_) for grep { $gaps{$_} != time } keys %gaps;
  my $bits = unpack 'b*', $ready;
  while ($bits =~ /1/g) {
    my $descriptor = pos($bits) - 1;
    $streams{$descriptor} ? copy($descriptor) : serve();
  }
}
# A successor would not know of the gaps.
close_gap($_) for keys %gaps;
