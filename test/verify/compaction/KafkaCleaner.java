// Runs Apache Kafka's log cleaner on partition directories, for test/verify/compaction.ts. Each line of stdin describes a log and its
// passes:
//
//   directory segmentBytes deleteRetentionMs mapBytes firstDirtyOffset (timeMs:endOffset)...
//
// With an end offset of -1 Kafka chooses it. For each log a line of output has the clean offset after each pass, the end offset that Kafka
// would have chosen for the last pass, and the elapsed and CPU time of the passes in microseconds.
package org.apache.kafka.storage.internals.log; // The program calls package-private methods.

import java.io.BufferedReader;
import java.io.File;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.server.util.KafkaScheduler;
import org.apache.kafka.storage.internals.utils.Throttler;
import org.apache.kafka.storage.log.metrics.BrokerTopicStats;

public class KafkaCleaner {
  public static void main(String[] arguments) throws Exception {
    KafkaScheduler scheduler = new KafkaScheduler(1);
    scheduler.startup();
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      System.out.println(clean(line.split(" "), scheduler));
    }
    scheduler.shutdown();
    System.exit(0);
  }

  private static String clean(String[] words, KafkaScheduler scheduler) throws Exception {
    Properties properties = new Properties();
    properties.put("internal.segment.bytes", words[1]);
    properties.put("delete.retention.ms", words[2]);
    properties.put("cleanup.policy", "compact");
    properties.put("file.delete.delay.ms", "0");
    LogConfig config = new LogConfig(properties);
    UnifiedLog log =
        UnifiedLog.create(
            new File(words[0]),
            config,
            0L,
            0L,
            scheduler,
            new BrokerTopicStats(),
            Time.SYSTEM,
            60_000,
            new ProducerStateManagerConfig(Integer.MAX_VALUE, false),
            600_000,
            new LogDirFailureChannel(1),
            false,
            Optional.empty());
    log.updateHighWatermark(log.logEndOffset());
    Throttler throttler = new Throttler(Double.MAX_VALUE, 300, "cleaner-io", "bytes", Time.SYSTEM);
    Cleaner cleaner =
        new Cleaner(
            0,
            new SkimpyOffsetMap(Integer.parseInt(words[3])),
            1 << 18,
            1 << 20,
            0.9,
            throttler,
            Time.SYSTEM,
            partition -> {});
    StringBuilder result = new StringBuilder();
    long cleanOffset = Long.parseLong(words[4]);
    long startedNs = System.nanoTime();
    long startedCpuNs = cpuNs();
    long judged = 0;
    for (int i = 5; i < words.length; i++) {
      long timeMs = Long.parseLong(words[i].split(":")[0]);
      long endOffset = Long.parseLong(words[i].split(":")[1]);
      var offsets = LogCleanerManager.cleanableOffsets(log, Optional.of(cleanOffset), timeMs);
      judged = new LogToClean(log, offsets.firstDirtyOffset(), offsets.firstUncleanableDirtyOffset(), false).firstUncleanableOffset();
      if (endOffset < 0) endOffset = judged;
      if (endOffset > cleanOffset) {
        Map.Entry<Long, ?> cleaned = cleaner.doClean(new LogToClean(log, cleanOffset, endOffset, false), timeMs);
        cleanOffset = cleaned.getKey();
      }
      result.append(cleanOffset).append(' ');
    }
    result.append(judged).append(' ').append((System.nanoTime() - startedNs) / 1000);
    result.append(' ').append((cpuNs() - startedCpuNs) / 1000);
    log.close();
    return result.toString();
  }

  private static long cpuNs() {
    return ((com.sun.management.OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean())
        .getProcessCpuTime();
  }
}
