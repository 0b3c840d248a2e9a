module host {
    requires dev.nightjar;
    // An automatic module cannot require it itself.
    requires org.slf4j;
}
