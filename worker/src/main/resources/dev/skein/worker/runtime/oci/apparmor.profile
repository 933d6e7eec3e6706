# Containers may use their files, network and capabilities. They may not mount, change the kernel's settings, or reach
# processes outside containers.
profile skein-default flags=(attach_disconnected,mediate_deleted) {
  file,
  network,
  unix,
  capability,
  umount,
  signal (receive),
  signal (send) peer=skein-default,
  ptrace (readby,tracedby),
  ptrace (read,trace) peer=skein-default,

  deny mount,
  deny /proc/* w,
  deny /proc/sys/[^k]** w,
  deny /proc/sys/kernel/{[^s],s[^h]}** w,
  deny /proc/{kcore,sysrq-trigger} rwklx,
  deny /sys/[^f]*/** wklx,
  deny /sys/fs/[^c]*/** wklx,
  deny /sys/{firmware,kernel/security,devices/virtual/powercap}/** rwklx,
}
