/// Records what a release stores and offers, and checks without daemons that this build keeps it.
/// `docs/reference/compatibility.md` states the promises; the records are in
/// `system-tests/released/`.
package dev.skein.system.released;
