// Apache Kafka's own reading and writing of compressed batches. Of IN, a file of batches, each batch's records are read and
// written again, with each codec into a file of its own: OUT.none, OUT.gzip, …
//
//   java -cp … Recompress.java IN OUT
import java.io.FileOutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.SimpleRecord;

class Recompress {
    public static void main(String[] arguments) throws Exception {
        MemoryRecords batches = MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(Path.of(arguments[0]))));
        for (CompressionType codec : CompressionType.values()) {
            try (FileOutputStream out = new FileOutputStream(arguments[1] + "." + codec.name)) {
                for (RecordBatch batch : batches.batches()) {
                    batch.ensureValid();
                    List<SimpleRecord> records = new ArrayList<>();
                    for (Record record : batch) records.add(new SimpleRecord(record));
                    MemoryRecords written = MemoryRecords.withRecords(
                        batch.baseOffset(), Compression.of(codec).build(), 0, records.toArray(SimpleRecord[]::new));
                    written.writeFullyTo(out.getChannel());
                }
            }
        }
    }
}
