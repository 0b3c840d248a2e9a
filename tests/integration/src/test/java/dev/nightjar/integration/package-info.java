@org.jspecify.annotations.NullMarked
package dev.nightjar.integration;
