<configuration>
  <!-- The extension prints the server's log when a test fails. -->
  <root level="OFF"/>
</configuration>
