# Settings of this node's daemon. The keys are the options of 'skein daemon --help'.
# Apply changes with 'systemctl restart skein'; tasks keep running.

#hostname: web-1
#data-root: /var/lib/skein
#label: [disk=ssd, zone=a]
#metrics-addr: 10.0.0.5:9323
