/// The routes of services, their tasks, configs and secrets.
@NullMarked
package dev.skein.api.route.service;

import org.jspecify.annotations.NullMarked;
