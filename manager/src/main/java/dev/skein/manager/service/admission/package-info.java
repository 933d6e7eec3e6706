/// Validates the specs of services, and calls the other features' rules for their parts of a spec.
@NullMarked
package dev.skein.manager.service.admission;

import org.jspecify.annotations.NullMarked;
