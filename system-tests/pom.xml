<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.skein</groupId>
    <artifactId>skein-parent</artifactId>
    <version>0.1.0-SNAPSHOT</version>
  </parent>
  <artifactId>skein-system-tests</artifactId>

  <dependencies>
    <dependency>
      <groupId>dev.skein</groupId>
      <artifactId>skein-chaos</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>dev.skein</groupId>
      <artifactId>skein-raft-state</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>dev.skein</groupId>
      <artifactId>skein-worker</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>dev.skein</groupId>
      <artifactId>skein-cli</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>dev.skein</groupId>
      <artifactId>skein-chaos</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>com.tngtech.archunit</groupId>
      <artifactId>archunit-junit5</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>net.jqwik</groupId>
      <artifactId>jqwik</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.assertj</groupId>
      <artifactId>assertj-core</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <!-- ./verify starts the simulator's tests with it. -->
      <groupId>org.junit.platform</groupId>
      <artifactId>junit-platform-console</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <!-- For the script "fuzz". -->
      <groupId>com.code-intelligence</groupId>
      <artifactId>jazzer</artifactId>
      <version>${jazzer.version}</version>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <!-- While one story waits for a timer, two others keep two cores busy. -->
          <forkCount>3</forkCount>
          <!-- Maven tests a module only after those that it needs. In one pool, all stories share the cores. -->
          <dependenciesToScan>
            <dependency>dev.skein:skein-chaos:test-jar</dependency>
          </dependenciesToScan>
          <excludes>
            <!-- The other end-to-end tests belong to the full check. -->
            <exclude>%regex[(?!.*/CoreStoryTest).*StoryTest.*]</exclude>
          </excludes>
          <systemPropertyVariables>
            <skein.simulation.seeds>20</skein.simulation.seeds>
          </systemPropertyVariables>
        </configuration>
        <executions>
          <execution>
            <!-- Stories run the packaged program. -->
            <id>default-test</id>
            <phase>integration-test</phase>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
