# Containers may use their files, network and capabilities. They may not mount, change the kernel's settings, or reach
# processes outside containers. The denials match those of Docker Engine 29.4.3 (moby/profiles, apparmor/v0.2.1).
profile skein-default flags=(attach_disconnected,mediate_deleted) {
  file,
  network,
  unix,
  capability,
  umount,
  signal (receive),
  ptrace (readby,tracedby),
  signal (send) peer=skein-default,
  ptrace (read,trace) peer=skein-default,
  # Ubuntu's kernels from 6.17 stack this profile on that of runc for exec and health checks. A label lists its
  # profiles in alphabetical order.
  signal (send) peer=skein-default//&*,
  signal (send) peer=*//&skein-default,
  ptrace (read,trace) peer=skein-default//&*,
  ptrace (read,trace) peer=*//&skein-default,

  deny mount,
  # CVE-2026-31431. Seccomp does not see the family when a 32-bit program uses socketcall.
  deny network alg,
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
