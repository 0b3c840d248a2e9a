<configuration>
  <!-- A failed test prints the server's log by itself. -->
  <root level="OFF"/>
</configuration>
