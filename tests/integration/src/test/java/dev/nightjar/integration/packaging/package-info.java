/** Tests of the published, shaded jars. */
@NullMarked
package dev.nightjar.integration.packaging;

import org.jspecify.annotations.NullMarked;
