/// Computes due times from cron expressions.
@NullMarked
package dev.skein.manager.fact.cron;

import org.jspecify.annotations.NullMarked;
