package dev.skein.api.page;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/// Marks the only class that may read the machine's clocks; all others receive a clock.
@Retention(RetentionPolicy.CLASS)
@Target(ElementType.TYPE)
@interface RealTime {}
