/** The command line of {@code bench/run}, which measures Nightjar and etcd on the same work. */
@NullMarked
package dev.nightjar.bench;

import org.jspecify.annotations.NullMarked;
