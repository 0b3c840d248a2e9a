/** Inspects the published jars, which are on the class path of this module's tests. */
@NullMarked
package dev.nightjar.packaging;

import org.jspecify.annotations.NullMarked;
