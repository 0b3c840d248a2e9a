<?xml version="1.0"?>
<!DOCTYPE module PUBLIC "-//Checkstyle//DTD Checkstyle Configuration 1.3//EN" "https://checkstyle.org/dtds/configuration_1_3.dtd">
<!-- Size limits and banned constructs. Spotless checks formatting; Error Prone and NullAway check correctness. -->
<module name="Checker">
  <property name="severity" value="error"/>
  <module name="JavadocPackage"/>
  <module name="RegexpSingleline">
    <property name="format" value="Thread\.sleep|TimeUnit\.[A-Z]+\.sleep"/>
    <property name="message" value="Do not sleep; wait for a condition or advance a test clock."/>
    <property name="fileExtensions" value="java"/>
  </module>
  <module name="RegexpSingleline">
    <property name="format" value="getLong\(&quot;nightjar\.seed&quot;, \D"/>
    <property name="message" value="Default to a fixed seed; ./check --soak supplies random ones."/>
    <property name="fileExtensions" value="java"/>
  </module>
  <module name="RegexpSingleline">
    <property name="format" value="System\.(out|err)\.print"/>
    <property name="message" value="Use a logger or an injected PrintStream."/>
    <property name="fileExtensions" value="java"/>
  </module>
  <module name="TreeWalker">
    <module name="MethodLength">
      <property name="max" value="170"/>
      <property name="countEmpty" value="false"/>
    </module>
    <module name="ParameterNumber">
      <property name="max" value="13"/>
      <property name="ignoreOverriddenMethods" value="true"/>
    </module>
    <module name="TypeName">
      <property name="format"
                value="^(?!.*(Answer|Reply|Replies|Place|Piece|Room|Pace|Turn|Lane|Packing|Founding|Figure|Survey|Contest|Newcomer|Rehearsal)s?([A-Z]|$))[A-Z][a-zA-Z0-9]*$"/>
      <message key="name.invalidPattern" value="Type name ''{0}'' must use the standard terms in CONTRIBUTING.md."/>
    </module>
    <module name="AvoidStarImport"/>
    <module name="OuterTypeFilename"/>
    <module name="OneTopLevelClass"/>
  </module>
</module>
