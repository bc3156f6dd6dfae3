output "network" {
  description = "The private network. Pass it to the peering module as from or to."
  value = {
    region          = var.region
    aws_region      = local.aws
    vpc_id          = aws_vpc.this.id
    cidr            = local.here.cidr
    route_tables    = 1
    route_table_ids = [aws_route_table.this.id]
  }
}

output "voter" {
  description = "The witness's machine. Connect with: aws ssm start-session --target ID."
  value       = { id = aws_instance.this.id, address = local.voters[var.region] }
}
