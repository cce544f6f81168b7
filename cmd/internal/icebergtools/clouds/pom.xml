<?xml version="1.0" encoding="UTF-8"?>
<!-- The SDKs with which Iceberg reaches Azure and Google Cloud. Maven only copies the published jars. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>millrace</groupId>
  <artifactId>iceberg-clouds</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencyManagement>
    <dependencies>
      <dependency><groupId>com.azure</groupId><artifactId>azure-sdk-bom</artifactId><version>1.3.10</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>com.google.cloud</groupId><artifactId>libraries-bom</artifactId><version>26.97.0</version><type>pom</type><scope>import</scope></dependency>
    </dependencies>
  </dependencyManagement>
  <dependencies>
    <dependency><groupId>com.azure</groupId><artifactId>azure-storage-file-datalake</artifactId></dependency>
    <dependency><groupId>com.azure</groupId><artifactId>azure-identity</artifactId></dependency>
    <dependency><groupId>com.google.cloud</groupId><artifactId>google-cloud-storage</artifactId></dependency>
  </dependencies>
</project>
