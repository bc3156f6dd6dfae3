variable "name" {
  description = "Name of the deployment."
  type        = string
}

variable "from" {
  description = "The network output of the region or witness that requests the peering."
  type = object({
    region          = string
    aws_region      = string
    vpc_id          = string
    cidr            = string
    route_tables    = number # a count, because the ids are unknown until apply
    route_table_ids = list(string)
  })
}

variable "to" {
  description = "The network output of the region or witness that accepts the peering."
  type = object({
    region          = string
    aws_region      = string
    vpc_id          = string
    cidr            = string
    route_tables    = number
    route_table_ids = list(string)
  })
  validation {
    condition     = var.to.cidr != var.from.cidr
    error_message = "to: both have the CIDR ${var.to.cidr}; networks that are to talk need different ones."
  }
}

variable "tags" {
  description = "Tags for all resources that support them."
  type        = map(string)
  default     = {}
}
