/// `skein chaos` and its faults on real daemons.
package dev.skein.chaos.story;
