/// What the messages mean to managers, workers, the API and the client: their defaults and shared
/// rules, in one package for each feature's noun.
@NullMarked
package dev.skein.model;

import org.jspecify.annotations.NullMarked;
