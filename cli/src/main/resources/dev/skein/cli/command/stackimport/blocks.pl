# Copies the changed blocks of large files, before rsync does the rest on the same connection. For a database, rsync's search for
# moved data takes as long as a full copy. Here the receiver remembers its digests, and only the sender reads the file again.
#
#   send ROOT EXCLUDES [NAME]  reads "INODE LINKS SIZE MTIME PATH\0" of changed files, and the receiver's answers on descriptor 3
#   receive ROOT MEMORY        keeps digests and earlier names in the directory MEMORY
#
# A file that arrives here gets its source's size and mtime, so rsync only sets its other attributes. Any other changed file gets an
# old mtime, so rsync compares its contents. Both ends are confined to their ROOT, because containers make the links in it.
use strict;
use warnings;
use Digest::MD5 'md5';
use Errno 'ENXIO';
use Fcntl;
use IO::Handle;
use POSIX 'uname';
use Time::HiRes ();

use constant {
    LARGE         => 8 << 20,
    CHUNK         => 1 << 20,
    READERS       => 4,
    BLOCKS_MAX    => 4 << 20,
    DIGEST        => 16,
    SEEK_DATA     => 3,
    UTIMENSAT     => (uname)[4] eq 'x86_64' ? 280 : 88,
    STALL_SECONDS => 600,
    HOT_SECONDS   => 600,
    EXCLUDES_MAX  => 1000,
};

my ($role, $root, $place, $name) = @ARGV;
my ($progress, $spoken, $sent) = (undef, time, 0);
my $read;
$SIG{CHLD} = 'IGNORE';
$SIG{ALRM} = sub { die "no data has moved for ${\STALL_SECONDS} seconds\n" };

sub message { pack 'N/a', pack '(N/a)*', @_ }
sub put     { print message @_ or die "the connection broke\n" }

sub put_now {
    put @_;
    STDOUT->flush;
}

# An empty message only shows that the other end is busy.
sub take {
    while (1) {
        alarm STALL_SECONDS;
        my @fields = unpack '(N/a)*', $read->(unpack 'N', $read->(4));
        return @fields if @fields;
    }
}

sub show_life {
    return if $spoken == time;
    $spoken = time;
    alarm STALL_SECONDS;
    put_now;
    syswrite $progress, " $sent \r" if $progress;
}

sub chunks { int(($_[0] + CHUNK - 1) / CHUNK) }

# The digests of a chunk of zeros.
my %holes;
sub hole { $holes{ $_[0] } //= md5("\0" x $_[0]) x (CHUNK / $_[0]) }

# Returns a chunk's digests, and its bytes unless it is a hole. Zeros follow the end of the file.
sub chunk {
    my ($file, $size, $index, $block) = @_;
    my $at   = $index * CHUNK;
    my $data = sysseek $file, $at, SEEK_DATA;
    return hole $block if defined $data ? $data >= $at + CHUNK : $! == ENXIO;
    my $bytes = '';
    sysseek $file, $at, 0 and defined sysread $file, $bytes, $size - $at < CHUNK ? $size - $at : CHUNK or die "a file can't be read: $!\n";
    $bytes .= "\0" x (CHUNK - length $bytes);
    return join('', map { md5 substr $bytes, $_ * $block, $block } 0 .. CHUNK / $block - 1), $bytes;
}

# The messages for the blocks of a chunk that differ from the receiver's.
sub changes {
    my ($file, $size, $index, $block, $theirs) = @_;
    my $count = CHUNK / $block;
    my ($digests, $bytes) = chunk $file, $size, $index, $block;
    my $old = substr $$theirs, $index * $count * DIGEST, $count * DIGEST;
    return '' if $digests eq $old;
    $bytes //= "\0" x CHUNK;
    return join '', map {
        my $digest = substr $digests, $_ * DIGEST, DIGEST;
        $digest eq substr($old, $_ * DIGEST, DIGEST) ? () : message 'block', $index * $count + $_, $digest, substr $bytes, $_ * $block, $block;
    } 0 .. $count - 1;
}

# One process hashes more slowly than a disk reads, so several take the chunks in turns. They give way to the machine's own work.
sub start_reader {
    my ($first, $file, $size, $block, $theirs) = @_;
    pipe my $from, my $to or die "no pipe can be made: $!\n";
    return $from if fork // die "no process can be started: $!\n";
    close $from;
    setpriority 0, 0, 10;
    for (my $index = $first; $index < chunks $size; $index += READERS) {
        print $to pack 'N/a', changes $file, $size, $index, $block, $theirs and $to->flush or last;
    }
    POSIX::_exit 0;
}

sub read_all {
    my ($handle, $length, $otherwise) = @_;
    my $bytes = '';
    sysread $handle, $bytes, $length - length $bytes, length $bytes or die "$otherwise\n" while length $bytes < $length;
    return $bytes;
}

# Returns false if the file is left to rsync.
sub send_file {
    my ($path, $inode, $mtime) = @_;
    my @files;
    sysopen $files[$_], "/$path", O_RDONLY | O_NOFOLLOW | O_NONBLOCK and -f $files[$_] or return for 0 .. READERS - 1;
    my ($size, $block) = (-s _ || 0, 8192);
    $block *= 2 while $size / $block > BLOCKS_MAX && $block < CHUNK;
    put_now 'file', $name // $path, $inode, $size, $block;
    my ($answer, $theirs) = take;
    return if $answer ne 'digests';
    my @readers = map { start_reader $_, $files[$_], $size, $block, \$theirs } 0 .. READERS - 1;
    for my $index (0 .. chunks($size) - 1) {
        show_life;
        my ($reader, $failure) = ($readers[ $index % READERS ], "$path was not read to its end");
        my $messages = read_all $reader, unpack('N', read_all $reader, 4, $failure), $failure;
        print $messages or die "the connection broke\n";
        $sent += length $messages;
    }
    put 'close', $mtime;
    return (stat $files[0])[10];
}

# EXCLUDES gets rsync's patterns for the files that will probably have changed again when rsync looks at them.
sub send_all {
    open my $answers, '<&=', 3 and open $progress, '>&=', 5 and open my $excludes, '>', $place or die "$place: $!\n";
    chroot $root and chdir '/' or die "$root: $!\n";

    # What follows the last answer belongs to rsync.
    $read = sub { read_all $answers, $_[0], 'the connection broke' };
    my $excluded = 0;
    local $/ = "\0";
    while (my $line = <STDIN>) {
        show_life;
        my ($inode, $links, $size, $mtime, $path) = $line =~ /^(\S+) (\S+) (\S+) (\S+) (.*)\0/s;
        my $ctime = $size >= LARGE && $links == 1 && $mtime !~ /^-/ && send_file $path, $inode, $mtime;
        if (!$ctime) {
            put 'changed', $name // $path;
        }
        elsif ($ctime > time - HOT_SECONDS && $excluded++ < EXCLUDES_MAX) {
            $path =~ s/([*?[\\])/\\$1/g if $path =~ /[*?[]/;
            print $excludes "- /$path\0";
        }
    }
    put_now 'end';
    take;
    close $excludes or die "$place: $!\n";
}

sub recall {
    open my $file, '<', $_[0] or return '';
    local $/;
    return <$file> // '';
}

# What can't be remembered is read again.
sub remember {
    my ($key, $value) = @_;
    my $file;
    open $file, '>', $key and print $file $value and close $file or unlink $key;
}

sub identity { join ' ', map { sprintf '%.7f', $_ } (Time::HiRes::stat $_[0])[ 1, 7, 9 ], $_[1] }

# A write through a hard link would reach a name that the source may have parted from this one.
sub outdate {
    my ($path) = @_;
    my ($inode, $links, $size) = (lstat $path)[ 1, 3, 7 ];
    return unless $inode && -f _;
    unlink "digests-$inode" if $size >= LARGE;
    $links > 1 ? unlink $path : utime 1, 1, $path;
}

sub is_plain { lstat $_[0] and -f _ and (lstat _)[3] == 1 }

# A file that was renamed, as a database's log is, is the base of its new name.
sub open_copy {
    my ($path, $inode) = @_;
    while ($path =~ m{(?<=.)/}gs) {
        my $directory = substr $path, 0, $-[0];
        mkdir $directory;
        return unless lstat $directory and -d _;
    }
    my $before = recall "name-$inode";
    rename $before, $path if $before and !lstat $path and is_plain $before;
    return if lstat $path and !is_plain $path;
    remember "name-$inode", $path;
    sysopen my $file, $path, O_RDWR | O_CREAT | O_NOFOLLOW or die "$path: $!\n";
    return $file;
}

sub receive_file {
    my ($path, $inode, $size, $block) = @_;
    my $file = open_copy $path, $inode or return put_now 'skip';
    my $key  = 'digests-' . (stat $file)[1];
    my ($known, $digests) = split /\n/, recall($key), 2;
    unlink $key;
    if (($known // '') ne identity $file, $block) {
        my $present = -s $file || 0;
        $digests = '';
        for (0 .. chunks($present) - 1) {
            show_life;
            $digests .= (chunk $file, $present, $_, $block)[0];
        }
    }
    my $length = chunks($size) * length hole $block;
    $digests .= hole $block while length $digests < $length;
    $digests = substr $digests, 0, $length;
    put_now 'digests', $digests;

    my @message;
    while ((@message = take)[0] eq 'block') {
        my (undef, $index, $digest, $bytes) = @message;
        sysseek $file, $index * $block, 0 or die "$path: $!\n";
        substr $bytes, 0, (syswrite $file, $bytes or die "$path: $!\n"), '' while length $bytes;
        substr $digests, $index * DIGEST, DIGEST, $digest;
    }
    my $times = pack 'q4', ($message[1] =~ /^(\d+)\.(\d{9})/) x 2;
    truncate $file, $size and syscall(UTIMENSAT, fileno $file, 0, $times, 0) == 0 or die "$path: $!\n";
    remember $key, identity($file, $block) . "\n$digests";
    close $file or die "$path: $!\n";
}

# Absolute paths lead into ROOT, and relative ones into MEMORY.
sub receive_all {
    chdir $place and chroot $root or die "$root: $!\n";
    $read = sub {
        my $bytes;
        (read STDIN, $bytes, $_[0]) == $_[0] or die "the connection broke\n";
        return $bytes;
    };
    while ((my ($kind, $path, @rest) = take)[0] ne 'end') {
        $kind eq 'file' ? receive_file "/$path", @rest : outdate "/$path";
    }
    put_now 'end';
}

$role eq 'send' ? send_all : receive_all;
