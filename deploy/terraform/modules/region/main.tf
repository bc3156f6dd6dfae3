# One region: the network, nodes behind a load balancer, PostgreSQL run by "shortline db", and Redis. Every resource
# names its AWS region, so one provider serves all regions.

locals {
  here    = var.topology[var.region]
  aws     = local.here.aws_region
  tags    = merge(var.tags, { Deployment = var.name, Region = var.region })
  prefix  = "${var.name}-${var.region}"
  several = length(var.topology) > 1
  tls     = var.certificate_arn != null

  # Others must know two addresses in advance, so they are fixed: the voter's in the first zone, and the database's in
  # the second.
  private_cidrs = [for i in range(3) : cidrsubnet(local.here.cidr, 4, i)]
  public_cidrs  = [for i in range(3) : cidrsubnet(local.here.cidr, 4, 8 + i)]
  voters        = { for name, r in var.topology : name => cidrhost(cidrsubnet(r.cidr, 4, 0), 10) }
  databases     = { for name, r in var.topology : name => cidrhost(cidrsubnet(r.cidr, 4, 1), 10) if !r.witness }
  peer_cidrs    = { for name, r in var.topology : name => r.cidr if name != var.region }
  data_cidrs    = { for name, r in var.topology : name => r.cidr if name != var.region && !r.witness }

  places = [for name, r in var.topology : "${name}=${r.at.lat}/${r.at.lng}" if r.at != null]

  ports = {
    api           = 8080
    admin         = 8081
    cluster       = 8082
    agent         = 8083
    agent_metrics = 8084
    control       = 8090
    gossip        = 7946
    postgres      = 5432
    redis         = 6379
    dns           = 53
  }
}

data "aws_availability_zones" "here" {
  region = local.aws
  state  = "available"
  filter {
    name   = "opt-in-status"
    values = ["opt-in-not-required"]
  }
}

# The official Debian 12 image.
data "aws_ssm_parameter" "image" {
  region = local.aws
  name   = "/aws/service/debian/release/12/latest/amd64"
}
