/// The endpoints of services, tasks, configs and secrets.
@NullMarked
package dev.skein.api.endpoint.service;

import org.jspecify.annotations.NullMarked;
