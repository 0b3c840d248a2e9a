module app {
    requires dev.nightjar;
    requires dev.nightjar.client;
    requires dev.nightjar.junit;
    requires org.slf4j;
}
