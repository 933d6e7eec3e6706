# Containers may use their files, network and capabilities. They may not mount, change the kernel's settings, or reach
# processes outside containers. The denials were compared with moby/profiles at commit 8c7b0d2 (after apparmor/v0.3.1).
profile skein-default flags=(attach_disconnected,mediate_deleted) {
  file,
  network,
  unix,
  capability,
  umount,
  # From the node's programs, the runtimes and the daemon, but not from other confined programs.
  signal (receive) peer=unconfined,
  signal (receive) peer=runc,
  signal (receive) peer=crun,
  signal (receive) peer=@DAEMON@,
  ptrace (readby,tracedby),
  signal (send,receive) peer=skein-default,
  ptrace (read,trace) peer=skein-default,
  # Ubuntu's kernels from 6.17 stack this profile on that of runc for exec and health checks. A label lists its
  # profiles in alphabetical order.
  signal (send,receive) peer=skein-default//&*,
  signal (send,receive) peer=*//&skein-default,
  ptrace (read,trace) peer=skein-default//&*,
  ptrace (read,trace) peer=*//&skein-default,

  deny mount,
  # Seccomp denies these families too, but can't see the family when a 32-bit program uses socketcall.
  # CVE-2026-31431.
  deny network alg,
  # It reaches the hypervisor from any network namespace.
  deny network vsock,
  # Obsolete protocols, whose modules a socket would load. AppArmor has no name for DECnet.
  deny network appletalk,
  deny network atmsvc,
  deny network ax25,
  deny network caif,
  deny network econet,
  deny network ipx,
  deny network irda,
  deny network isdn,
  deny network netrom,
  deny network rose,
  deny network wanpipe,
  deny /proc/* w,
  # The directories other than sys and those of processes.
  deny /proc/{[^0-9s/]*,s[^y/]*,sysvipc}/** w,
  deny /proc/sys/[^k]** w,
  deny /proc/sys/kernel/{[^s],s[^h]}** w,
  deny /proc/{kcore,sysrq-trigger} rwklx,
  # All but /sys/fs/cgroup.
  deny /sys/{[^f],f[^s],fs/[^c],fs/c[^g],fs/cg[^r]}*/** wklx,
  deny /sys/{firmware,kernel/security,devices/virtual/powercap}/** rwklx,
}
