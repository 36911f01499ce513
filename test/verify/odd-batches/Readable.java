import java.io.DataInputStream;
import java.io.FileInputStream;
import java.nio.ByteBuffer;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MutableRecordBatch;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.utils.internals.BufferSupplier;

/** Prints `true` or `false` for each length-prefixed batch in a file: whether Apache Kafka's consumer can read it. */
public class Readable {
    public static void main(String[] arguments) throws Exception {
        try (DataInputStream file = new DataInputStream(new FileInputStream(arguments[0]))) {
            while (file.available() > 0) {
                byte[] bytes = new byte[file.readInt()];
                file.readFully(bytes);
                System.out.println(isReadable(ByteBuffer.wrap(bytes)));
            }
        }
    }

    private static boolean isReadable(ByteBuffer bytes) {
        try {
            for (MutableRecordBatch batch : MemoryRecords.readableRecords(bytes).batches()) {
                batch.ensureValid();
                try (var records = batch.streamingIterator(BufferSupplier.create())) {
                    while (records.hasNext()) {
                        Record record = records.next();
                        record.headers();
                    }
                }
            }
            return true;
        } catch (Exception error) {
            return false;
        }
    }
}
