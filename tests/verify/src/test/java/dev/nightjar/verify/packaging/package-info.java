/** Tests of the published, shaded jars. */
@NullMarked
package dev.nightjar.verify.packaging;

import org.jspecify.annotations.NullMarked;
