/// Finds the problems of the group of managers.
@NullMarked
package dev.skein.manager.member.query;

import org.jspecify.annotations.NullMarked;
