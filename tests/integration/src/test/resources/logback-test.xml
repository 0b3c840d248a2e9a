<?xml version="1.0" encoding="UTF-8"?>
<!-- Shows the tests' own output (seeds, measurements); client libraries log only errors. -->
<configuration>
  <appender name="console" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level %logger{0} - %msg%n</pattern>
    </encoder>
  </appender>
  <logger name="dev.nightjar" level="info"/>
  <root level="error">
    <appender-ref ref="console"/>
  </root>
</configuration>
