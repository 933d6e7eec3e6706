/// The clients and probes with which stories use a cluster and look into it.
package dev.skein.system.client;
