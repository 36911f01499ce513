// One instance of a Kafka Streams application that counts words.
//
//   java Count BOOTSTRAP APPLICATION INPUT OUTPUT STATE-DIRECTORY REPLICATION PROTOCOL
//
// The input is not keyed by word, so the words go through a repartition topic. Every count is written to the output, not only the last.
import java.time.Duration;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Produced;

public class Count {
    public static void main(String[] arguments) {
        var properties = new Properties();
        properties.putAll(Map.of(
            "bootstrap.servers", arguments[0],
            "application.id", arguments[1],
            "state.dir", arguments[4],
            "replication.factor", arguments[5],
            "processing.guarantee", "exactly_once_v2",
            "statestore.cache.max.bytes", "0",
            "num.stream.threads", "2",
            "group.protocol", arguments[6],
            "consumer.auto.offset.reset", "earliest"
        ));
        if (arguments[6].equals("classic")) {
            properties.putAll(Map.of("consumer.session.timeout.ms", "6000", "consumer.heartbeat.interval.ms", "500"));
        }
        var builder = new StreamsBuilder();
        builder.stream(arguments[2], Consumed.with(Serdes.String(), Serdes.String()))
            .groupBy((number, word) -> word, Grouped.with(Serdes.String(), Serdes.String()))
            .count()
            .toStream()
            .mapValues(String::valueOf)
            .to(arguments[3], Produced.with(Serdes.String(), Serdes.String()));
        var streams = new KafkaStreams(builder.build(), properties);
        streams.setUncaughtExceptionHandler(failure -> {
            failure.printStackTrace();
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.setStateListener((next, before) -> {
            System.out.println(next);
            if (next == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
        });
        Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(Duration.ofSeconds(30))));
        streams.start();
    }
}
