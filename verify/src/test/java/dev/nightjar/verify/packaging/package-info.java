/** Tests of the published jars as users get them. */
@NullMarked
package dev.nightjar.verify.packaging;

import org.jspecify.annotations.NullMarked;
