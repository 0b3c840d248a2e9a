package com.example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import java.util.Map;
import org.junit.jupiter.api.Test;

@NightjarTest
class HelloTest {
    @Test
    void writesUnderTheLockAndReleasesIt(NightjarCluster cluster) throws InterruptedException {
        Hello.main(cluster.connectString());

        assertEquals(Map.of("greeting", "hello", "report", "done"), cluster.getPrefix(""));
    }
}
