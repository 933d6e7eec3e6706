package dev.skein.common.time;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/// Marks the classes that assemble the program, drive real daemons or measure. Only they may read
/// the real clocks, randomness and standard streams; everything else receives them, so that tests
/// can move time and replay a run.
@Retention(RetentionPolicy.CLASS)
@Target({ElementType.TYPE, ElementType.METHOD})
public @interface RealTime {}
