#!/bin/sh
# Compiles the plugin into classes/ beside this script, for the class path of the tests.
# Arguments replace the default options of javac.
set -eu
cd "$(dirname "$0")"

# Maven may run the tests on an older JVM than its own. JDK 8 has no --release.
[ $# -gt 0 ] || set -- -source 8 -target 8 -Xlint:-options

mkdir -p stubs classes/META-INF/services classes/software/amazon/awssdk/global/handlers

# javac wants a file for each public type.
awk '
  /^package / { header = $0; folder = "stubs/" $2; sub(/;/, "", folder); gsub(/\./, "/", folder)
                system("mkdir -p " folder); next }
  /^import /  { header = header "\n" $0; next }
  /^public /  { file = $3; sub(/<.*/, "", file); file = folder "/" file ".java"; print header > file }
  file        { print > file }
' stubs.txt

"${JAVA_HOME:+$JAVA_HOME/bin/}javac" -J-XX:TieredStopAtLevel=1 "$@" -encoding UTF-8 -proc:none \
  -classpath stubs -implicit:none -d classes src/*.java

cd classes
echo meridian.hunt.Listener > META-INF/services/org.junit.platform.launcher.TestExecutionListener
echo meridian.hunt.SelectionFilter > META-INF/services/org.junit.platform.launcher.PostDiscoveryFilter
echo meridian.hunt.CallInterceptor > software/amazon/awssdk/global/handlers/execution.interceptors
