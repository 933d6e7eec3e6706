/// The endpoints that list routes and give their root certificate.
@NullMarked
package dev.skein.api.endpoint.route;

import org.jspecify.annotations.NullMarked;
