module host {
    requires dev.nightjar;
    // An automatic module cannot require these itself.
    requires org.slf4j;
    requires jdk.unsupported;
}
