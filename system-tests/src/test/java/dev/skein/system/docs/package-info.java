/// Tests of the manual that need no daemon.
package dev.skein.system.docs;
