module nightjar/integration/x509

go 1.26.0
