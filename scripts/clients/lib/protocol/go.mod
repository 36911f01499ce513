module millrace/clients/protocol

go 1.27.0
