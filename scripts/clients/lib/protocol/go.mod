module millrace/clients/protocol

go 1.26.0
