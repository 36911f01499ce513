// Prints the rows of a GlobalKTable of Kafka Streams.
//
//   java GlobalRows BOOTSTRAP APPLICATION TOPIC STATE-DIRECTORY END-KEY…
//
// It prints `running` when it has restored the table. When the table has every end key, it prints `row KEY VALUE` in hex
// for each row, and then `done`.
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.QueryableStoreTypes;
import org.apache.kafka.streams.state.ReadOnlyKeyValueStore;

public class GlobalRows {
    public static void main(String[] arguments) throws InterruptedException {
        var properties = new Properties();
        properties.putAll(Map.of(
            "bootstrap.servers", arguments[0],
            "application.id", arguments[1],
            "state.dir", arguments[3],
            "processing.guarantee", "exactly_once_v2",
            "statestore.cache.max.bytes", "0"
        ));
        var builder = new StreamsBuilder();
        builder.globalTable(arguments[2], Consumed.with(Serdes.Bytes(), Serdes.ByteArray()), Materialized.as("rows"));
        var streams = new KafkaStreams(builder.build(), properties);
        streams.setStateListener((next, before) -> {
            if (next == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
        });
        streams.start();
        while (streams.state() != KafkaStreams.State.RUNNING) Thread.sleep(20);
        System.out.println("running");

        ReadOnlyKeyValueStore<Bytes, byte[]> store =
            streams.store(StoreQueryParameters.fromNameAndType("rows", QueryableStoreTypes.keyValueStore()));
        for (var key : Arrays.copyOfRange(arguments, 4, arguments.length)) {
            while (store.get(Bytes.wrap(key.getBytes())) == null) Thread.sleep(20);
        }
        var hex = HexFormat.of();
        try (var rows = store.all()) {
            rows.forEachRemaining(row ->
                System.out.println("row " + hex.formatHex(row.key.get()) + " " + hex.formatHex(row.value)));
        }
        System.out.println("done");
        streams.close(Duration.ofSeconds(30));
    }
}
