// Compiles Java programs, and downloads the Maven packages that they need.

import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { cached, install, versionOf } from '../../../test/kit/cache.ts'
import { KAFKA_VERSION, kafkaClassPath, kafkaCommand } from '../../../test/kit/kafka.ts'

/**
 * Returns the class path of the packages (`group:artifact:version`) and their dependencies, which are downloaded once.
 */
export function jarsOf(packages: readonly string[]): string {
  const named = packages.map((each) => each.split(':'))
  const [, artifact, version] = named[0]!
  const folder = cached(`${artifact}-${version}`, (empty) => {
    const dependencies = named.map(
      ([group, artifact, version]) =>
        `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version></dependency>`,
    )
    const pom = join(empty, 'pom.xml')
    const project =
      '<groupId>millrace</groupId><artifactId>jars</artifactId><version>1</version><packaging>pom</packaging>'
    writeFileSync(
      pom,
      `<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>${project}<dependencies>${dependencies.join('')}</dependencies></project>`,
    )
    const copy = ['dependency:copy-dependencies', `-DoutputDirectory=${empty}`, '-DincludeScope=runtime']
    install(['mvn', '-q', '-B', '-f', pom, ...copy])
  })
  return join(folder, '*')
}

/** Compiles a single-file program once, and returns the folder of its classes. */
export function compiled(source: URL, classPath = kafkaClassPath()): string {
  const path = fileURLToPath(source)
  return cached(`java-${basename(path, '.java')}-${versionOf([path])}-${KAFKA_VERSION}`, (empty) => {
    execFileSync('javac', ['-J-XX:TieredStopAtLevel=1', '-nowarn', '-proc:none', '-cp', classPath, '-d', empty, path])
  })
}

/**
 * Returns the command line that runs a single-file program with Apache Kafka's jars. Its class has the name of the
 * file.
 */
export function javaCommand(source: URL, ...parameters: (string | number)[]): string[] {
  return kafkaCommand(basename(source.pathname, '.java'), parameters.map(String), { classes: compiled(source) })
}
