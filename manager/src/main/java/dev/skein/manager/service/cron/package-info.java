/// Computes due times from cron expressions.
@NullMarked
package dev.skein.manager.service.cron;

import org.jspecify.annotations.NullMarked;
