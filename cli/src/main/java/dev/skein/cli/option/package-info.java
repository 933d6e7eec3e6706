/// The options of a service, each declared once.
///
/// A row of [ServiceOptions] names a field of the spec and its [OptionType]. The row also gives the
/// option's flag, its Compose key and its label in `service inspect --pretty`. The commands, the
/// Compose conversion and `stack export` walk the rows, and add only the rules that span several
/// options.
///
/// Rows work on the API's JSON and not on messages, for three reasons: an update must keep the
/// fields that this client doesn't know, an export also reads a Swarm's fields, and protobuf's
/// descriptors would add 0.4 s to a command. `ServiceOptionsTest` checks each row against the
/// descriptors.
@NullMarked
package dev.skein.cli.option;

import org.jspecify.annotations.NullMarked;
